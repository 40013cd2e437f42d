# Responds with its pod's name on the ports 8080 and 8081, and on port 8082 of the loopback address.
# The status is 503 while /tmp/unready exists, or if UNREADY is set.
use strict;
use IO::Select;
use IO::Socket::INET;

$SIG{TERM} = sub { exit };
$SIG{CHLD} = 'IGNORE';
my $listeners = IO::Select->new(
    map { IO::Socket::INET->new(LocalAddr => $_, Listen => 32, ReuseAddr => 1) or die "$_: $!" }
        qw(0.0.0.0:8080 0.0.0.0:8081 127.0.0.1:8082));
while (1) {
    for my $listener ($listeners->can_read) {
        my $client = $listener->accept or next;
        next if fork;
        while (<$client>) { last unless /\S/ }
        my $status = $ENV{UNREADY} || -e '/tmp/unready' ? 503 : 200;
        print $client "HTTP/1.0 $status -\r\n\r\n$ENV{HOSTNAME}\n";
        exit;
    }
}
