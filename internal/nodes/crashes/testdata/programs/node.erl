%% Stops after a failed write in the way that the first argument names. The second is the size of the server's state.
%% The ways are "bug-arithmetic", "bug-key", "bug-clause", "bug-index", "bug-own-reason", "bug-boot-arithmetic",
%% "bug-boot-index", "stop-match", "stop-case", "stop-exit", "stop-returned", "stop-boot-match", "stop-boot-exit",
%% "bug-spawned-key", "stop-spawned-match", "bug-called-key", "stop-called-match", "bug-line-key", "stop-line-match",
%% "bug-started-key", "stop-started-match", "bug-assertion", "stop-logged" and "unclear-argument".
-module(node).
-include_lib("stdlib/include/assert.hrl").
-export([main/1, start/2, stop/1, init/1, start_link/1, handle_cast/2, handle_call/3]).

main([Way, Size]) -> run(tl(string:lexemes(Way, "-")), list_to_integer(Size)).

run(["boot", Step], _) -> step(Step, #{});
run(["spawned", Step], _) -> spawn(fun() -> step(Step, #{}) end), timer:sleep(500), halt(1);
run(["called", Step], Size) -> launch(Size), gen_server:call(log, Step);
run(["started", Step], _) -> launch(Step), timer:sleep(infinity);
run(["line", Step], Size) ->
    logger:set_handler_config(default, formatter, {logger_formatter, #{single_line => true}}),
    run([Step], Size);
run(Words, Size) -> launch(Size), gen_server:cast(log, lists:last(Words)), timer:sleep(infinity).

launch(Argument) ->
    ok = application:load({application, raft, [{mod, {node, Argument}}]}),
    application:start(raft, permanent).

start(_, Size) -> supervisor:start_link(node, {supervisor, Size}).
stop(_) -> timer:sleep(500).
start_link(Size) -> gen_server:start_link({local, log}, node, Size, []).

init({supervisor, Size}) -> {ok, {#{intensity => 0}, [#{id => log, start => {node, start_link, [Size]}}]}};
init(Step) when is_list(Step) -> step(Step, #{});
init(Size) -> {ok, #{last_write => write(), entries => [{I, <<"a value of an entry">>} || I <- lists:seq(1, Size)]}}.

handle_call(Step, _, State) -> {reply, step(Step, State), State}.
handle_cast("returned", State) -> {stop, {wal, write()}, State};
handle_cast(Step, State) -> step(Step, State), {noreply, State}.

write() -> file:write_file("/dev/full", <<"entry">>).

step("match", _) -> ok = write();
step("case", _) -> case write() of ok -> ok end;
step("exit", _) -> exit({cannot_write, write()});
step("arithmetic", State) -> maps:get(index, State, undefined) + 1;
step("key", State) -> maps:get(index, State);
step("clause", State) -> lists:nth(1000, maps:get(entries, State, []));
step("index", State) -> 12 = map_size(State);
step("assertion", State) -> ?assertEqual(12, map_size(State));
step("logged", _) -> logger:error("giving up: ~p", [write()]), timer:sleep(500), init:stop(1);
step("argument", _) -> lists:reverse(write());
step("reason", _) -> error(second_vote).
