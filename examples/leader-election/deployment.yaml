# Three replicas of a small HTTP service. Each returns its name and the state of the lock.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: payments
  labels:
    app: payments
spec:
  replicas: 3
  selector:
    matchLabels:
      app: payments
  template:
    metadata:
      labels:
        app: payments
        # A workload needs only this label and the annotation below.
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: payments
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: app
          # Any image with Perl and curl works.
          image: docker.io/library/buildpack-deps:bookworm-curl
          imagePullPolicy: IfNotPresent
          command: [perl, /app/server.pl]
          ports:
            - name: http
              containerPort: 8080
          readinessProbe:
            httpGet:
              path: /
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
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
            name: payments-app
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: payments-app
  labels:
    app: payments
data:
  server.pl: |
    use strict;
    use warnings;
    use IO::Socket::IP;
    use Socket;

    $SIG{TERM} = sub { exit 0 };
    $SIG{PIPE} = 'IGNORE';
    my ($sidecar) = ($ENV{HOLDFAST_URL} // '') =~ m{^http://([^/]+)};

    # Returns the sidecar's answer about the lock, or an empty string if there is none.
    sub lock_state {
        my $state = '';
        eval {
            local $SIG{ALRM} = sub { die "too late\n" };
            alarm 1;
            my $socket = IO::Socket::IP->new(PeerAddr => $sidecar) or die "no sidecar\n";
            print $socket "GET /v1/locks/payments HTTP/1.0\r\nHost: localhost\r\n\r\n";
            local $/;
            $state = <$socket> // '';
        };
        alarm 0;
        return $state;
    }

    # Listens on IPv6 and IPv4, or on IPv4 alone if the kernel has no IPv6.
    my @port = (LocalPort => 8080, Listen => 32, ReuseAddr => 1);
    my $server = IO::Socket::IP->new(LocalHost => '::', V6Only => 0, @port)
        // IO::Socket::IP->new(@port) or die "cannot listen: $@";
    while (1) {
        my $client = $server->accept or next;
        $client->setsockopt(SOL_SOCKET, SO_RCVTIMEO, pack 'l!2', 1, 0); # A silent caller must not block all others.
        while (defined(my $line = <$client>)) { last if $line =~ /^\r?\n$/ }
        my $state = lock_state();
        my $leads = $state =~ /"held":true/ ? 'true' : 'false';
        my ($token) = $state =~ /"fencingToken":(\d+|null)/;
        my $body = sprintf qq({"pod":"%s","leads":%s,"fencingToken":%s}\n), $ENV{HOSTNAME}, $leads, $token // 'null';
        print $client "HTTP/1.0 200 OK\r\nContent-Type: application/json\r\nContent-Length: ", length $body, "\r\n\r\n", $body;
        close $client; # An open connection would stay with this pod after the lock has moved.
    }
