orders:
  cron: "*/5 * * * * *"
  pod: ${HOSTNAME:laptop}

spring:
  sql:
    init:
      mode: always
