// The parts of the HTTP API that the page reads. Package admin documents the fields.
declare namespace Weir {
  interface Status {
    time: string;
    job: string;
    instance: string;
    version: string;
    revision?: string;
    guarantee?: string;
    state: string;
    attempt: number;
    attempt_reason?: string;
    started: string;
    verdict: Verdict;
    diagnosis: Diagnosis;
    graph?: Graph;
    loads?: Load[];
    checkpoints: Checkpoints;
    members?: Member[];
    sources: Partition[];
    subtasks: { subtask: number; waiting: number; busy?: number; dropped: number; dead_letters: number }[];
    states: State[];
    disks?: Disk[];
    operators?: Step[];
    clocks?: Clock[];
    services?: Service[];
    deliveries?: { sink: string; partition: number; lag: number; buffered?: number; rejected?: number; error?: string }[];
    warnings?: string[];
    past_warnings?: string[];
    notices?: Notice[];
    redrivable?: { sink?: string }[];
    failures: { time: string; attempt: number; cause: string; error: string }[];
    last_retry?: { time: string; code: string; error: string };
    store: { failing_since?: string; error?: string; in_state_dir?: boolean };
    memory: { bytes: number; limit_bytes?: number };
  }

  interface Diagnosis { level: "ok" | "warning" | "error"; text: string; advice?: string; node?: string }

  interface Verdict { kind: string; level: Diagnosis["level"]; summary: string; findings: Diagnosis[] }

  interface State {
    operator: string;
    bytes: number;
    stored_bytes?: number;
    growth_bytes?: number;
    growth_seconds?: number;
  }

  interface Disk {
    instance: string;
    setting: string;
    path: string;
    free_bytes: number;
    size_bytes: number;
    full_in_seconds?: number;
    low: boolean;
  }

  interface Graph { nodes: Node[]; edges: Edge[]; views?: View[] }

  interface View { kind: string; name: string; nodes: string[] }

  interface Script { file: string; line: number; sql: string; statements: Statement[] }

  interface Statement { line: number; sql: string; nodes?: string[] }

  interface Node {
    id: string;
    name: string;
    kind: "source" | "operator" | "sink" | "dead_letters";
    label?: string;
    verb?: string;
    keyed?: boolean;
    topic?: string;
    table?: boolean;
    /** The page sets this field in a node that stands for a view. */
    steps?: Node[];
  }

  interface Edge { from: string; to: string; kind: "records" | "errors" | "late"; branch?: string }

  interface Load {
    node: string;
    subtasks: number;
    records_in: number;
    records_out: number;
    in_per_second: number;
    out_per_second: number;
    rejected?: number;
    late?: number;
    busy: number;
    backpressured: number;
    service_wait?: number;
    kafka_wait?: number;
    state_wait?: number;
  }

  interface Checkpoints {
    committed?: { id: number; age_seconds: number };
    in_progress: { id: number; phase: string; since: string; acknowledged: number[] }[];
    history?: Checkpoint[];
    interval_seconds?: number;
  }

  interface Checkpoint {
    id: number;
    attempt: number;
    time: string;
    barrier_seconds: number;
    manifest_seconds: number;
    commit_seconds: number;
    total_seconds: number;
  }

  interface Preload {
    subtasks: number[];
    move: boolean;
    bytes: number;
    missing_bytes: number;
    error?: string;
  }

  interface Member {
    instance: string;
    address?: string;
    role: string;
    subtasks: number[];
    partitions?: Record<string, number[]>;
    key_groups?: number;
    revision?: string;
    version?: string;
    left_out?: string;
    stopping?: boolean;
    preload?: Preload;
  }

  interface Partition { source: string; topic: string; partition: number; position: number; high_watermark: number; lag: number; unavailable_seconds?: number }

  interface Watermark { state: "none" | "beginning" | "time" | "end"; time?: string }

  interface Step { operator: string; place?: string; watermark?: Watermark; buffered_bytes?: number; wait?: { text: string } }

  interface Clock { source: string; watermark?: Watermark; time?: object; advice?: string }

  interface Notice { node: string; cause: string; count: number; text?: string; warning?: boolean }

  interface Service {
    operator: string;
    calls: number;
    retries: number;
    latency: { sum_seconds: number; max_seconds: number };
    outages?: { instance: string; error: string }[];
  }

  interface Savepoint { name: string; checkpoint: number; created?: string; bytes: number; scheduled: boolean; automatic?: boolean; damaged?: string }

  interface Excerpt { text: string; base64?: boolean; bytes: number; truncated?: boolean }

  interface SinkRecord { position: string; timestamp?: string; key: Excerpt | null; value: Excerpt | null }

  interface DeadLetter {
    position: string;
    origin?: string;
    timestamp?: string;
    operator: string;
    location?: { view: string; column?: string; line: number };
    error: string;
    key: Excerpt | null;
    value: Excerpt | null;
  }

  interface ServedView { name: string; columns: { name: string }[] }

  interface ViewPage { checkpoint: number; age_ms: number; next?: string; incomplete?: string }

  /** A JSON value in which each scalar and each name is its source text. */
  type Exact = string | Exact[] | { [name: string]: Exact };

  interface Lookup { checkpoint: number; taken: string; entries: unknown[]; keyed_by?: string }

  interface Permission { allowed: boolean; reason?: string }

  interface Access extends Permission { views?: Permission }
}
