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
                (($? != 137)) || echo "$(date -u +%FT%T.%3N) $HOSTNAME was killed"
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

    # This program holds the stream itself. If a child process held it, that process could survive and keep the printer.
    my ($sidecar) = $ENV{HOLDFAST_URL} =~ m{^http://([^/]+)};
    my $socket = IO::Socket::INET->new(PeerAddr => $sidecar) or die "no sidecar\n";
    print $socket "GET /v1/locks/printers/keys/printer-1/hold?wait=50s HTTP/1.1\r\nHost: localhost\r\n\r\n";
    my $event = '';
    while (defined(my $line = <$socket>)) {
        $event = $1 if $line =~ /^event: (\S+)/;
        next unless $line =~ /^data: /;
        last if $event ne 'acquired';
        my ($token) = $line =~ /"fencingToken":(\d+)/;
        chomp(my $now = `date -u +%FT%T.%3N`);
        $| = 1;
        print "$now $ENV{HOSTNAME} prints with token $token\n";
        sleep 3;
        kill KILL => $$;
    }
