# Tests the network between hosts for the preflight. Perl is part of the base system of most distributions, so
# nothing is installed. The arguments are a token, this host's address, the UDP port, the TCP ports and the
# addresses of the peers; lists have commas.
#
# The script binds the ports and prints "ready". A line of input starts the tests, and the end of the input
# ends the script. Each result is a line "bind|tcp|udp/ADDRESS/PORT RESULT".
use Socket qw(:DEFAULT :addrinfo);
use Fcntl;

my ($token, $own, $udp_port, $ports, $peers) = @ARGV;
my @ports = split /,/, $ports;
my @peers = split /,/, $peers;
my (%waiting, @accepted, %heard, $started, $sent);
$| = 1;
$SIG{PIPE} = "IGNORE";
alarm 120;

sub address { (getaddrinfo($_[0], $_[1], {flags => AI_NUMERICHOST}))[1]{addr} }
sub on_input { $waiting{fileno $_[0]} = [@_] }

# A socket ends with a reset: TIME_WAIT would keep the port from the system under test.
sub open_socket {
  socket(my $socket, sockaddr_family(address($own, 1)), $_[0], 0) or die "socket: $!\n";
  setsockopt($socket, SOL_SOCKET, SO_LINGER, pack("ii", 1, 0));
  fcntl($socket, F_SETFL, O_NONBLOCK);
  $socket;
}

sub test_tcp {
  my ($peer, $port) = @_;
  my $socket = open_socket(SOCK_STREAM);
  connect($socket, address($peer, $port)) or $!{EINPROGRESS} or return print "tcp/$peer/$port $!\n";
  on_input($socket, sub {
    my $greeting;
    my $result = defined sysread($socket, $greeting, 200) ? "another program answers" : "$!";
    print "tcp/$peer/$port ", $greeting eq "$token $peer\n" ? "ok" : $result, "\n";
    delete $waiting{fileno $socket};
  });
}

for my $port (@ports) {
  my $listener = open_socket(SOCK_STREAM);
  setsockopt($listener, SOL_SOCKET, SO_REUSEADDR, 1);
  bind($listener, address($own, $port)) && listen($listener, 128) or print("bind/TCP/$port $!\n"), next;
  on_input($listener, sub {
    accept(my $socket, $listener) or return;
    syswrite($socket, "$token $own\n");
    push @accepted, $socket;
  });
}

my $udp = open_socket(SOCK_DGRAM);
bind($udp, address($own, $udp_port)) or print "bind/UDP/$udp_port $!\n";
on_input($udp, sub {
  recv($udp, my $datagram, 200, 0);
  print "udp/$1/$udp_port ok\n" if $datagram =~ /^\Q$token\E (\S+)$/ && !$heard{$1}++;
});

on_input(\*STDIN, sub {
  sysread(STDIN, my $line, 200) or exit;
  $started = 1;
  for my $peer (@peers) { test_tcp($peer, $_) for @ports }
});

print "ready\n";
while (1) {
  my $readable = "";
  vec($readable, $_, 1) = 1 for keys %waiting;
  select($readable, undef, undef, 0.2) >= 0 or next;
  my @ready = map { $waiting{$_} } grep { vec($readable, $_, 1) } keys %waiting;
  $_->[1]->() for @ready;
  next if !$started || $sent == time;
  send($udp, "$token $own", 0, address($_, $udp_port)) for @peers;
  $sent = time;
}
