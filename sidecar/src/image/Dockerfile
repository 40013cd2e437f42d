# The ordinary way, from the project's root: docker build -f sidecar/src/image/Dockerfile -t sidecar .
# The same parts as the image that Maven packs without Docker (DECISIONS.md, 11).
FROM docker.io/library/maven:3.10-eclipse-temurin-25 AS build
WORKDIR /holdfast
COPY . .
RUN mvn -B -q -Pimages -Dmaven.test.skip=true -Djib.skip=true -pl sidecar -am package

# Maven takes these parts if it runs on another system than Linux.
FROM scratch AS parts
COPY --from=build /holdfast/sidecar/target/image/java /java
COPY --from=build /holdfast/sidecar/target/image/layer /layer

FROM gcr.io/distroless/cc-debian13:nonroot
LABEL org.opencontainers.image.title="Holdfast: sidecar" org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /holdfast/sidecar/target/image/java /opt/holdfast/java
COPY --from=build /holdfast/sidecar/target/image/layer/app /app
USER 65532:65532
EXPOSE 4041
WORKDIR /app/profiles/keys
ENTRYPOINT ["/opt/holdfast/java/bin/java", "@/app/java.args", "@profile.args", "dev.holdfast.sidecar.SidecarMain"]
