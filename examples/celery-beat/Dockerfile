FROM docker.io/library/python:3.15-slim
RUN pip install --no-cache-dir 'celery[redis]==5.*'
WORKDIR /app
COPY tasks.py ./
COPY --from=ghcr.io/holdfast-dev/run:0.1.0-SNAPSHOT /holdfast-run /usr/local/bin/
ENTRYPOINT ["holdfast-run", "beat", "--", "celery", "-A", "tasks", "beat", "--loglevel", "INFO"]
