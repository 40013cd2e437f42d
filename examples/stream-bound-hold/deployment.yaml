# Two replicas share one printer. After three seconds, the holder kills itself with SIGKILL and releases nothing.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: printing
spec:
  replicas: 2
  selector:
    matchLabels:
      app: printing
  template:
    metadata:
      labels:
        app: printing
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: printers
    spec:
      terminationGracePeriodSeconds: 5
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: print
          # Any image with bash and Perl works.
          image: docker.io/library/buildpack-deps:bookworm-curl
          imagePullPolicy: IfNotPresent
          command:
            - bash
            - -c
            - |
              trap 'kill $(jobs -p) 2>/dev/null; exit 0' TERM
              while true; do
                perl /app/print.pl 2>&1 &
                wait $!
                status=$?
                ((status == 137)) && outcome='was killed' || outcome="failed with status $status"
                echo "$(date -u +%FT%T.%3N) $HOSTNAME $outcome"
                # Leaves the printer to the other pod.
                sleep 1 & wait $!
              done 2>/dev/null
          resources:
            requests:
              cpu: 10m
              memory: 16Mi
            limits:
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: app
              mountPath: /app
      volumes:
        - name: app
          configMap:
            name: printing
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: printing
data:
  print.pl: |
    use strict;
    use warnings;
    use IO::Socket::INET;

    sub request {
        my ($method, $path, $body) = @_;
        my ($sidecar) = $ENV{HOLDFAST_URL} =~ m{^http://([^/]+)};
        my $socket = IO::Socket::INET->new(PeerAddr => $sidecar) or die "no sidecar\n";
        print $socket "$method $path HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
            . 'Content-Length: ' . length($body) . "\r\n\r\n$body";
        return $socket;
    }

    # Sets an alarm that kills this process before the validity ends. An open stream alone guarantees nothing, because
    # the sidecar can lose the key. In longer work, call this before each step.
    sub set_deadline {
        my $asked = time;
        my $socket = request('GET', "/v1/leases/$_[0]", '');
        my $lease = join('', <$socket>) =~ s/"fencingTokens":\{"(?:[^"\\]|\\.)*"//r; # A key can look like a field.
        my ($valid_ms) = $lease =~ /"validForMs":(\d+)/ or die "the key is lost\n";
        my $seconds = int($valid_ms / 1000) - (time - $asked) - 1;
        $seconds > 0 or die "too little of the lease is left\n";
        alarm $seconds;
    }

    my $key = 'printer-1' =~ s/["\\\x00-\x1f]/sprintf('\\u%04x', ord $&)/ger; # Escapes any key for JSON.
    # This program holds the stream itself. If a child process held it, that process could survive and keep the printer.
    my $stream = request('POST', '/v1/locks/printers/acquire', qq({"keys":["$key"],"wait":"50s","hold":true}));
    my $event = '';
    while (defined(my $line = <$stream>)) {
        $event = $1 if $line =~ /^event: (\S+)/;
        next unless $line =~ /^data: /;
        last if $event ne 'acquired';
        my ($token) = $line =~ /"fencingToken":(\d+)/;
        set_deadline($line =~ /"leaseId":"([\w-]+)"/);
        chomp(my $now = `date -u +%FT%T.%3N`);
        $| = 1;
        print "$now $ENV{HOSTNAME} prints with token $token\n";
        sleep 3;
        kill KILL => $$;
    }
    die "did not get the printer\n";
