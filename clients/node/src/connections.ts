// Requests go directly to sockets, because node:http needs more CPU for one than the sidecar and the rest of this client.
import { connect, type Socket } from "node:net";

const MOST_IDLE = 1000;
const HEAD = /^HTTP\/1\.([01]) (\d{3})/;

export interface HttpResponse {
  readonly status: number;
  readonly body: string;
  readonly keepsAlive: boolean;
}

/**
 * Returns nothing while the response is incomplete, and throws if it is no HTTP.
 *
 * @param hasEnded whether the server has closed the connection, which ends a body without a length
 */
export function parse(bytes: Buffer, hasEnded: boolean): HttpResponse | undefined {
  const start = bytes.indexOf("\r\n\r\n") + 4;
  if (start < 4) return undefined;
  const head = bytes.toString("latin1", 0, start);
  const [, minor, code] = HEAD.exec(head) ?? [];
  if (!code) throw new Error("the response is no HTTP");
  const length = code === "204" ? "0" : /\ncontent-length: *(\d+)/i.exec(head)?.[1];
  let body: string | undefined;
  if (length !== undefined) {
    if (bytes.length >= start + Number(length)) body = bytes.toString("utf8", start, start + Number(length));
  } else if (/\ntransfer-encoding: *chunked/i.test(head)) {
    body = joinChunks(bytes, start);
  } else if (hasEnded) {
    body = bytes.toString("utf8", start);
  }
  const keepsAlive = minor === "1" && !hasEnded && !/\nconnection: *close/i.test(head);
  return body === undefined ? undefined : { status: Number(code), body, keepsAlive };
}

/** The sidecar sends a length, but a proxy or a mock may not. */
function joinChunks(bytes: Buffer, start: number): string | undefined {
  const chunks: Buffer[] = [];
  for (let at = start, data; (data = bytes.indexOf("\r\n", at) + 2) >= 2; ) {
    const size = parseInt(bytes.toString("latin1", at, data), 16);
    if (!(size >= 0)) throw new Error("the response is no HTTP");
    if (size === 0) return bytes.includes("\r\n\r\n", data - 2) ? Buffer.concat(chunks).toString() : undefined;
    chunks.push(bytes.subarray(data, data + size));
    at = data + size + 2;
  }
  return undefined;
}

/** Has one request at a time. It keeps the process alive only then. */
export class Connection {
  /** All clients share their connections, so that a client for each call leaks none. */
  static readonly #idleByAddress = new Map<string, Connection[]>();

  readonly #socket: Socket;
  #received: Buffer | undefined;
  #onEnd: ((result: HttpResponse | Error) => void) | undefined;

  private constructor(
    host: string,
    port: number,
    private readonly idle: Connection[],
  ) {
    this.#socket = connect({ host, port, noDelay: true })
      .on("data", (bytes: Buffer) => this.#read(this.#received ? Buffer.concat([this.#received, bytes]) : bytes, false))
      .on("end", () => this.#read(this.#received ?? Buffer.alloc(0), true))
      .on("error", (error) => this.close(error));
  }

  static to(host: string, port: number): Connection {
    const address = `${host} ${port}`;
    let idle = Connection.#idleByAddress.get(address);
    if (!idle) Connection.#idleByAddress.set(address, (idle = []));
    return idle.pop() ?? new Connection(host, port, idle);
  }

  /** Calls back once. After that, the connection may serve another caller. */
  send(request: string, onEnd: (result: HttpResponse | Error) => void): void {
    this.#onEnd = onEnd;
    this.#socket.ref().write(request);
  }

  /** Fails the request, if there is one. */
  close(reason: Error): void {
    const place = this.idle.indexOf(this);
    if (place >= 0) this.idle.splice(place, 1);
    this.#socket.destroy();
    this.#finish(reason);
  }

  #read(bytes: Buffer, hasEnded: boolean): void {
    this.#received = bytes;
    let response: HttpResponse | undefined;
    try {
      response = this.#onEnd && parse(bytes, hasEnded);
    } catch (error) {
      return this.close(error as Error);
    }
    if (response) {
      if (response.keepsAlive && this.idle.length < MOST_IDLE) this.idle.push(this);
      else this.#socket.destroy();
      this.#socket.unref();
      this.#finish(response);
    } else if (hasEnded || !this.#onEnd) {
      this.close(new Error("the connection has ended"));
    }
  }

  #finish(result: HttpResponse | Error): void {
    const onEnd = this.#onEnd;
    this.#onEnd = this.#received = undefined;
    onEnd?.(result);
  }
}
