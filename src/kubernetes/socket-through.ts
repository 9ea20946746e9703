import { Duplex, PassThrough } from 'node:stream';
import { sh } from '../core/shell.ts';
import type { RunOnNode } from './relay.ts';
import { becomeConnection } from './relay-script.ts';

/** A connection as a node would make it, for one short request. */
export function socketThrough(run: RunOnNode, host: string, port: number, deadlineMs: number): Duplex {
  const [toNode, fromNode] = [new PassThrough(), new PassThrough()];
  const onStdout = (chunk: Buffer): void => void (fromNode.writable && fromNode.write(chunk));
  const end = (): void => void fromNode.end();
  run(sh`host=${host} port=${port}\n${becomeConnection}`, { deadlineMs, stdin: toNode, onStdout }).then(
    end,
    end,
  );
  return Duplex.from({ readable: fromNode, writable: toNode });
}
