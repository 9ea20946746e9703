import { expect, it } from 'vitest';
import { Console } from '../../src/cli/console.ts';
import { Secret } from '../../src/core/secrets/secret.ts';
import type { NodeStatus } from '../../src/k3s/status/node-status.ts';
import { createPalette } from '../../src/ui/color.ts';
import { statusTable } from '../../src/ui/status-table.ts';
import { type Table, tableText } from '../../src/ui/table.ts';
import { EmulatedTerminal } from './emulated-terminal.ts';

const lines = (table: Table, columns?: number) => tableText(table, createPalette(false), columns).split('\n');
const details = 'the port is in use by another program. Stop it with systemctl stop nginx';
const findings: Table = {
  head: ['HOST', 'CHECK', 'DETAILS'],
  rows: [
    ['server1', 'ports', details],
    ['agent1', 'swap', '-'],
  ],
};

it('has one line for each row in a pipe', () => {
  expect(lines(findings)).toEqual([
    'HOST     CHECK  DETAILS',
    `server1  ports  ${details}`,
    'agent1   swap   -',
  ]);
});

it('wraps a last column of sentences', () => {
  expect(lines(findings, 50)).toEqual([
    'HOST     CHECK  DETAILS',
    'server1  ports  the port is in use by another',
    '                program. Stop it with',
    '                systemctl stop nginx',
    'agent1   swap   -',
  ]);
});

it('moves the columns that do not fit below their row', () => {
  expect(lines(findings, 40)).toEqual([
    'HOST     CHECK',
    'server1  ports',
    '  DETAILS: the port is in use by another',
    '    program. Stop it with',
    '    systemctl stop nginx',
    'agent1   swap',
  ]);
  const name = 'n'.repeat(30);
  expect(lines({ head: ['NAME', 'ON', 'SIZE'], rows: [[name, 'server1', '2 MB']] }, 28)).toEqual([
    'NAME',
    name,
    '  ON: server1  SIZE: 2 MB',
  ]);
});

it('masks a secret with spaces before it is wrapped', async () => {
  const terminal = new EmulatedTerminal(50);
  const streams = { stdout: terminal.stream, stderr: terminal.stream, env: {} };
  const console = new Console({ color: 'never', quiet: false }, streams);
  console.redactor.add(new Secret('another program. Stop'));
  console.table(findings);
  console.result(`server1 has a problem: ${details}`);
  console.note(`server1 has a problem: ${details}`);
  expect((await terminal.lines()).join('\n')).not.toMatch(/another|program/);
  expect(terminal.hasOverflowed).toBe(false);
});

const node: NodeStatus = {
  host: 'server1',
  node: 'server1',
  role: 'server',
  installed: 'v1.33.10+k3s1',
  running: 'v1.33.10+k3s1',
  service: 'active',
  ready: true,
  voter: undefined,
  cordoned: false,
  certificateDays: 364,
  drift: 0,
};

it('status fits a row into a line, also with a host that is off', () => {
  const unknown = { installed: undefined, running: undefined, certificateDays: undefined, drift: undefined };
  const off: NodeStatus = { ...node, ...unknown, host: 'agent1', service: 'unknown', error: 'no answer' };
  expect(lines(statusTable([node, off]), 80)).toEqual([
    'HOST     ROLE    READY        RUNNING        SERVICE  CERTIFICATES  DRIFT',
    'server1  server  ready        v1.33.10+k3s1  active   364 days      none',
    'agent1   server  unreachable  -              unknown  -             ?',
  ]);
});

it('status shows a binary that does not run yet, and members of etcd', () => {
  const [head, row] = lines(statusTable([{ ...node, installed: 'v1.34.1+k3s1', voter: true }]));
  expect(head).toMatch(/RUNNING +INSTALLED +SERVICE +ETCD/);
  expect(row).toMatch(/v1.33.10\+k3s1 +v1.34.1\+k3s1 +active +voter/);
});
