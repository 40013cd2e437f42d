# Three replicas behind an ordinary Service. The readiness gate makes only the holder Ready.
apiVersion: v1
kind: Service
metadata:
  name: ledger
spec:
  selector:
    app: ledger
  ports:
    - port: 80
      targetPort: http
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ledger
spec:
  replicas: 3
  # Followers are never Ready, so a rollout with the default settings never finishes. Set maxUnavailable to one less
  # than replicas. Then new pods start beside the old holder, which hands over to one of them.
  strategy:
    rollingUpdate:
      maxUnavailable: 2
  selector:
    matchLabels:
      app: ledger
  template:
    metadata:
      labels:
        app: ledger
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: ledger
    spec:
      terminationGracePeriodSeconds: 10
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: app
          # Any image with Perl works. The server returns the name of its pod.
          image: docker.io/library/buildpack-deps:bookworm-curl
          imagePullPolicy: IfNotPresent
          command:
            - perl
            - -MIO::Socket::IP
            - -e
            - |
              use Socket;
              $SIG{TERM} = sub { exit 0 };
              $SIG{PIPE} = 'IGNORE';
              # Listens on IPv6 and IPv4, or on IPv4 alone if the kernel has no IPv6.
              my @port = (LocalPort => 8080, Listen => 32, ReuseAddr => 1);
              my $server = IO::Socket::IP->new(LocalHost => '::', V6Only => 0, @port)
                  // IO::Socket::IP->new(@port) or die $@;
              while (1) {
                  my $client = $server->accept or next;
                  $client->setsockopt(SOL_SOCKET, SO_RCVTIMEO, pack 'l!2', 1, 0); # A silent caller must not block all others.
                  while (defined(my $line = <$client>)) { last if $line =~ /^\r?\n$/ }
                  print $client "HTTP/1.0 200 OK\r\nContent-Type: application/json\r\n\r\n{\"pod\":\"$ENV{HOSTNAME}\"}\n";
                  close $client; # An open connection would stay with this pod after the lock has moved.
              }
          ports:
            - name: http
              containerPort: 8080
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
