// The types that the page's modules share. Times are nanoseconds since the workload started.

/** Finds an element by its `data-part`. */
// biome-ignore lint/suspicious/noExplicitAny: only the template knows the element's type.
type Part = (name: string) => any;

type Point = { x: number; y: number };

/** An entry of the journal: its time, and its number, which orders the entries of one instant. */
type Moment = { time: number; order: number };

/** The start or end of a fault, or a change of state. Without a `host`, it is about the network. */
type Incident = Moment & { host?: number; text: string };

/** One column per field, with a row per message, in the order of sending. */
type Messages = Record<"sent" | "end" | "number" | "blocks", Float64Array> &
  Record<"sentOrder" | "endOrder", Uint32Array> &
  Record<"kind" | "src" | "dest", Uint16Array> & {
    count: number;
    fate: Uint8Array;
    bytes?: Uint32Array;
    connection?: Uint32Array;
  };

/** A fault of the network, or of a `host`, from its start to its end. */
type Band = Record<"from" | "to" | "fromOrder" | "toOrder", number> & { name: string; host?: number; cut?: number[][] };

/** The parts of a decoded run that the cluster view uses; `columns/layout.rs` describes the format. */
type Run = {
  head: {
    start_ns: number;
    end_ns: number;
    hosts: { name: string; role: string; node?: number }[];
    kinds: string[];
    reasons: string[];
    events: { what: string; time_ns: number; order: number; host?: number }[];
    states?: [time: number, order: number, host: number, text: string | null][];
  };
  messages: Messages;
  operations: { start: Float64Array; index?: Uint32Array; endIndex?: Uint32Array };
  bands: Band[];
  gaps: number[][];
};

/** A step of a failure, with the rows of its messages. If a client takes part, `reply` is the row of what it got. */
type Step = Moment & { rows: number[]; reply?: number };

/** A node at one moment. `state` is JSON text, or null if it was omitted from the data. */
type NodeView = { status: string; state: string | null };

/** What a client asked or got at a node. The final one is where the failure shows. */
type Callout = { text: string; isFinal: boolean };

/** The first line of /rows/. `focus` is the row to open at; `is_compared` says whether differences are marked. */
type RowsHead = { hosts: string[]; notes: string[]; focus: number | null; is_compared: boolean };

/** `hosts` says which hosts are shown; traffic needs only one of its ends. `text` is in lower case. */
type RowFilter = {
  hosts: boolean[];
  text: string;
  hasTraffic: boolean;
  onlyDifferences: boolean;
  from: number;
  to: number;
};
