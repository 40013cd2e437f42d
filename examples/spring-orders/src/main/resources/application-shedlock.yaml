holdfast:
  shedlock: jobs

spring:
  sql:
    init:
      schema-locations: classpath:schema.sql, classpath:shedlock.sql
  task:
    scheduling:
      pool:
        # Each scheduled method has a thread, so that none delays another.
        size: 3
