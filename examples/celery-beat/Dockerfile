FROM docker.io/library/python:3.13-slim
RUN pip install --no-cache-dir 'celery[redis]==5.*'
WORKDIR /app
COPY tasks.py while_held.py ./
