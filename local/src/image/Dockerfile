# From the project's root: docker build -f local/src/image/Dockerfile -t local .
# The same as the image that Maven packs without Docker.
FROM docker.io/library/maven:3.10-eclipse-temurin-25 AS build
WORKDIR /holdfast
COPY . .
RUN mvn -B -q -Dmaven.test.skip=true -pl local -am package

FROM docker.io/library/eclipse-temurin:25-jre
LABEL org.opencontainers.image.title="Holdfast: demo and local" org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /holdfast/local/target/lib /app/libs
COPY --from=build /holdfast/local/target/holdfast-local-*.jar /app/classpath/
COPY examples/leader-election/lock.yaml /app/examples/leader-election/
ENV HOLDFAST_LOG_FORMAT=text
USER 65532:65532
ENTRYPOINT ["java", "--enable-native-access=ALL-UNNAMED", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xms32m", "-Xmx512m", "-Dholdfast.home=/app", \
    "-cp", "/app/classpath/*:/app/libs/*", "dev.holdfast.local.LocalMain", "local"]
