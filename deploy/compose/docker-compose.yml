# Kafka, a job of three instances with a service each, and a checker. README.md has the commands.
name: weir

x-weir-image: &weir-image {context: ../.., dockerfile: deploy/compose/Dockerfile, target: weir}
x-pipeline: &pipeline ./${PIPELINE:-pipeline.yaml}:/etc/weir/pipeline.yaml:ro
x-store: &store ${STORE:-file:///var/lib/weir/checkpoints} # or kafka://TOPIC

x-weir: &weir
  build: *weir-image
  command: ["run", "/etc/weir/pipeline.yaml", "--from-savepoint=${SAVEPOINT:-}"]
  depends_on:
    topics: {condition: service_completed_successfully}
  restart: unless-stopped
  stop_grace_period: 40s # above shutdown_timeout
  healthcheck:
    test: ["CMD", "/weir", "status", "--address", "127.0.0.1:8470"]
    start_period: 1m
    start_interval: 500ms
    interval: 10s
    timeout: 10s

x-service: &service
  build: {context: ../.., dockerfile: deploy/compose/Dockerfile, target: service}
  command: ["0.0.0.0:8080"]
  restart: unless-stopped

services:
  kafka:
    image: apache/kafka:4.4.0
    environment:
      CLUSTER_ID: 5L6g3nShT-eMCtK--X86sw
      KAFKA_NODE_ID: "0"
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 0@kafka:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: "4"
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "1"
      KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: "4"
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: "1"
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: "1"
    volumes: ["kafka:/var/lib/kafka/data"]
    healthcheck:
      test: ["CMD", "/opt/kafka/bin/kafka-broker-api-versions.sh", "--bootstrap-server", "localhost:9092"]
      start_period: 3m
      start_interval: 3s
      interval: 1m # each check starts a JVM
      timeout: 1m

  topics:
    build: *weir-image
    command: ["topics", "create", "/etc/weir/pipeline.yaml", "--partitions", "6"]
    environment: {WEIR__CLUSTER__ID: weir-0}
    volumes: [*pipeline]
    depends_on:
      kafka: {condition: service_healthy}

  weir-0:
    <<: *weir
    environment: {WEIR__CLUSTER__ID: weir-0, SERVICE: "service-0:8080", CHECKPOINTS: *store}
    ports: ["127.0.0.1:${PORT_0:-8470}:8470"]
    volumes: [*pipeline, "checkpoints:/var/lib/weir/checkpoints", "weir-0:/var/lib/weir/own"]
  weir-1:
    <<: *weir
    environment: {WEIR__CLUSTER__ID: weir-1, SERVICE: "service-1:8080", CHECKPOINTS: *store}
    ports: ["127.0.0.1:${PORT_1:-8471}:8470"]
    volumes: [*pipeline, "checkpoints:/var/lib/weir/checkpoints", "weir-1:/var/lib/weir/own"]
  weir-2:
    <<: *weir
    environment: {WEIR__CLUSTER__ID: weir-2, SERVICE: "service-2:8080", CHECKPOINTS: *store}
    ports: ["127.0.0.1:${PORT_2:-8472}:8470"]
    volumes: [*pipeline, "checkpoints:/var/lib/weir/checkpoints", "weir-2:/var/lib/weir/own"]

  service-0: *service
  service-1: *service
  service-2: *service

  # Writes page views and reads the results with read_committed. It exits with 0 if each view has
  # counted exactly once. SIGTERM ends the input early.
  check:
    build: {context: ../.., dockerfile: deploy/compose/Dockerfile, target: check}
    profiles: [check]
    command: ["-brokers", "kafka:9092", "-input", "views", "-passed", "valid", "-by-user", "users", "-by-page", "pages",
      "-dead-letters", "poison", "-ledger", "page-views-weir-ledger", "-unaligned", "-rate", "${RATE:-1000}", "-poison", "0.002",
      "-duration", "10m"]
    depends_on:
      topics: {condition: service_completed_successfully}
    stop_grace_period: 90s # above -drain, the time for the last results

volumes:
  kafka:
  checkpoints:
  weir-0:
  weir-1:
  weir-2:
