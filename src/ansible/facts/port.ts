import { sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Fact } from '../../engine/fact.ts';
import { markedText } from './answer-lines.ts';

/** `unknown`: the host has none of `nc`, bash and curl. */
export type PortState = 'open' | 'closed' | 'unknown';

/** A pattern for the rows of /proc/net/tcp with a local port and a state: `0A` is listening, `01` established. */
function rowOf(port: number, state: string): string {
  //    0: 0100007F:0016 00000000:0000 0A …
  const hex = port.toString(16).toUpperCase().padStart(4, '0');
  return `^ *[0-9]*: [0-9A-F]*:${hex} [0-9A-F]*:[0-9A-F]* ${state}`;
}

const LOCAL = new Set(['127.0.0.1', 'localhost', '::1', '0.0.0.0', '::']);

/**
 * Whether a TCP port is open, as seen from a host. Local ports are looked up in the kernel's socket table, without connecting.
 * Source: /proc/net/tcp and tcp6; for remote ports nc, bash's /dev/tcp or curl.
 */
export function tcpPort(address: string, port: number, connectTimeoutS: number): Fact<PortState> {
  return {
    key: `port:${address}:${port}`,
    volatile: true,
    sh: LOCAL.has(address)
      ? sh`if cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | grep -q ${rowOf(port, '0A')}; then echo open; else echo closed; fi`
      : sh`h=${address} p=${port} t=${scaled(connectTimeoutS)}
if command -v nc >/dev/null 2>&1 && nc -h 2>&1 | grep -q -e '-z'; then nc -z -w "$t" "$h" "$p" >/dev/null 2>&1
elif command -v bash >/dev/null 2>&1 && command -v timeout >/dev/null 2>&1; then timeout "$t" bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$h" "$p" 2>/dev/null
elif command -v curl >/dev/null 2>&1; then curl -s --connect-timeout "$t" --max-time "$t" "telnet://$h:$p" </dev/null >/dev/null 2>&1; c=$?; [ "$c" = 0 ] || [ "$c" = 28 ] || [ "$c" = 48 ] || [ "$c" = 49 ]
else echo unknown; exit 0; fi && echo open || echo closed`,
    parse: (answer) => {
      const state = answer.stdout.trim();
      if (state === 'open' || state === 'closed' || state === 'unknown') return state;
      throw new Error(`unexpected output ${JSON.stringify(answer.stdout + answer.stderr)}`);
    },
  };
}

/** The number of established TCP connections on a port of the host. Source: /proc/net/tcp and tcp6. */
export function connectionsOn(port: number): Fact<number> {
  return {
    key: `port:connections ${port}`,
    volatile: true,
    sh: sh`cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | grep -c ${rowOf(port, '01')}; true`,
    parse: (answer) => Number(answer.stdout.trim() || 0),
  };
}

/** The first bytes that a server sends on a new connection; `undefined` if the host has neither bash nor nc. */
export function bannerOf(address: string, port: number, connectTimeoutS: number): Fact<string | undefined> {
  return {
    key: `port:greeting ${address}:${port}`,
    volatile: true,
    sh: sh`h=${address} p=${port} t=${scaled(connectTimeoutS)}
if command -v bash >/dev/null 2>&1 && command -v timeout >/dev/null 2>&1; then
  echo =; timeout "$t" bash -c 'dd bs=4096 count=1 <"/dev/tcp/$0/$1"' "$h" "$p"
elif command -v nc >/dev/null 2>&1; then
  echo =; nc -w "$t" "$h" "$p" </dev/null | dd bs=4096 count=1
fi 2>/dev/null; true`,
    parse: markedText,
  };
}
