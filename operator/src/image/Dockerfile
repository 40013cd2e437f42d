# The ordinary way, from the project's root: docker build -f operator/src/image/Dockerfile -t operator .
# The same as the image that Maven packs without Docker.
FROM docker.io/library/maven:3.10-eclipse-temurin-25 AS build
WORKDIR /holdfast
COPY . .
RUN mvn -B -q -Dmaven.test.skip=true -pl operator -am package dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=target/libraries \
    && mkdir -p image/app/classpath \
    && cp -r operator/target/libraries image/app/libs \
    && cp operator/target/holdfast-operator-*.jar image/app/classpath \
    && echo '"/app/classpath/*:/app/libs/*"' >image/app/jib-classpath-file

FROM docker.io/library/eclipse-temurin:25-jre
LABEL org.opencontainers.image.title="Holdfast: operator" org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /holdfast/image/app /app
ENV MALLOC_ARENA_MAX=1
USER 65532:65532
EXPOSE 8080 9443
ENTRYPOINT ["java", "--enable-native-access=ALL-UNNAMED", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:MaxRAMPercentage=33", \
    "-XX:+ExitOnOutOfMemoryError", "-XX:-UsePerfData", "-cp", "@/app/jib-classpath-file", "dev.holdfast.operator.OperatorMain"]
