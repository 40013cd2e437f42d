report:
  # The report is due at two each night, in UTC.
  cron: "0 0 2 * * *"
  # How long after its due time a report may still begin.
  window: 12h
  # No report is due before this time. Set it to a time after the last report of your previous system.
  start: "2026-01-01T00:00:00Z"

spring:
  sql:
    init:
      mode: always
