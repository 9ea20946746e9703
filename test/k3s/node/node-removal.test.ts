import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { raw } from '../../../src/core/shell.ts';
import { changedMeanwhile } from '../../../src/engine/action.ts';
import { dangersOf } from '../../../src/engine/approval/detect-dangers.ts';
import { notJoinedYet } from '../../../src/k3s/facts/node-password.ts';
import { deleteNode, sameNode } from '../../../src/k3s/node/node-removal.ts';
import { binaryPath, fleetFolder } from '../../../src/k3s/rules/paths.ts';
import { runIn } from '../../ansible/steps/here.ts';
import { agentNode } from '../rules/seen-of.ts';

const seen = { uid: 'uid-1', version: '42' };

/** Runs the script with a kubectl that answers each DELETE with `said`. @returns the bodies that it got, and the exit status */
function deletedWith(said: string): { readonly asked: string; readonly code: number } {
  const folder = mkdtempSync(join(tmpdir(), 'kubectl-'));
  const k3s = join(folder, 'k3s');
  writeFileSync(
    k3s,
    `#!/bin/sh
case "$*" in
  *'get secret'*) printf secret-uid ;;
  *'delete --raw'*) { printf '%s ' "$4"; cat; echo; } >> ${folder}/asked; [ -z '${said}' ] || { echo '${said}' >&2; exit 1; } ;;
esac
`,
  );
  chmodSync(k3s, 0o755);
  const [deletion] = deleteNode('a1', 's1', seen);
  if (deletion.kind !== 'run') throw new Error('no script');
  const { code } = runIn(
    'dash',
    raw(deletion.script.text.replaceAll(binaryPath, k3s).replaceAll(fleetFolder, folder)),
  );
  return { asked: readFileSync(join(folder, 'asked'), 'utf8'), code };
}

describe('deleting a Node', () => {
  it('names the object that was seen, and the password that was there', () => {
    const { asked, code } = deletedWith('');
    const preconditions = asked
      .trim()
      .split('\n')
      .map((line) => [line.split(' ')[0], JSON.parse(line.slice(line.indexOf('{'))).preconditions]);
    expect(code).toBe(0);
    expect(preconditions).toEqual([
      ['/api/v1/nodes/a1', { uid: 'uid-1', resourceVersion: '42' }],
      ['/api/v1/namespaces/kube-system/secrets/a1.node-password.k3s', { uid: 'secret-uid' }],
    ]);
  });

  it.each([
    ['Error from server (Conflict): the UID in the precondition does not match', changedMeanwhile],
    ['Error from server (NotFound): nodes "a1" not found', 0],
    ['Error from server (Forbidden): no', 1],
  ])('after %j ends with %j', (said, code) => {
    expect(deletedWith(said).code).toBe(code);
  });

  it.each([
    [seen, 'uid-1', 'it still exists'],
    [seen, 'uid-2', true],
    [{}, 'uid-2', 'it still exists'],
  ])('waits for %j, and finds the uid %s: %s', (observed, uid, result) => {
    const wait = deleteNode('a1', 's1', observed).find((action) => action.kind === 'wait');
    expect(wait?.holds({ nodes: [agentNode('a1', { object: { uid, version: '43' } })] })).toBe(result);
  });

  it('by its name alone, in an answer without it, has no condition', () => {
    expect(sameNode('a1', { nodes: [] })).toEqual({ uid: undefined });
  });
});

describe('a host that has joined since it was asked', () => {
  const joined = (...files: string[]): number => {
    const data = mkdtempSync(join(tmpdir(), 'data-'));
    for (const file of files) {
      mkdirSync(dirname(join(data, 'server/db', file)), { recursive: true });
      writeFileSync(join(data, 'server/db', file), 'x');
    }
    expect(existsSync(data)).toBe(true);
    return runIn('dash', notJoinedYet(data)).code;
  };

  it.each<[string[], number]>([
    [[], 0],
    [['snapshots'], 0],
    [['etcd/member/wal/0.wal', 'etcd/tombstone'], 0],
    [['etcd/member/wal/0.tmp'], 0],
    [['etcd/member/wal/0.wal'], changedMeanwhile],
    [['state.db'], changedMeanwhile],
  ])('with %j in its database folder ends the script with %j', (files, code) => {
    expect(joined(...files)).toBe(code);
  });
});

it('the deletion of a Node is a danger with a subject and a plural', () => {
  expect(dangersOf({ actions: deleteNode('a1', 's1') })).toEqual([
    {
      kind: 'removes',
      subject: { type: 'node-and-password', values: ['a1'] },
      what: 'delete the node a1 and its node password',
      plural: 'delete the nodes a1 and their node passwords',
      cluster: true,
    },
  ]);
});
