%% Stops after a failed write in the way that the first argument names. The second is the size of the server's state.
%% The ways are "bug-arithmetic", "bug-key", "bug-clause", "bug-index", "bug-own-reason", "bug-boot-arithmetic",
%% "bug-boot-index", "stop-match", "stop-case", "stop-exit", "stop-returned", "stop-boot-match" and "stop-boot-exit".
-module(node).
-export([main/1, start/2, stop/1, init/1, start_link/1, handle_cast/2, handle_call/3]).

main([Way, Size]) ->
    case string:split(Way, "-boot-") of
        [_, Step] -> step(Step, #{});
        _ ->
            ok = application:load({application, raft, [{mod, {node, list_to_integer(Size)}}]}),
            ok = application:start(raft, permanent),
            gen_server:cast(log, lists:last(string:split(Way, "-"))),
            timer:sleep(infinity)
    end.

start(_, Size) -> supervisor:start_link(node, {supervisor, Size}).
stop(_) -> timer:sleep(500).
start_link(Size) -> gen_server:start_link({local, log}, node, Size, []).

init({supervisor, Size}) -> {ok, {#{intensity => 0}, [#{id => log, start => {node, start_link, [Size]}}]}};
init(Size) -> {ok, #{last_write => write(), entries => [{I, <<"a value of an entry">>} || I <- lists:seq(1, Size)]}}.

handle_call(_, _, State) -> {reply, ok, State}.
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
step("own-reason", _) -> error(second_vote).
