import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { sh } from '../../../src/core/shell.ts';
import { etcdHealth } from '../../../src/k3s/facts/etcd-health.ts';
import { runIn } from '../../ansible/steps/here.ts';

const metrics = `etcd_debugging_mvcc_current_revision 1.262001e+06
etcd_mvcc_db_total_size_in_bytes 2.9753344e+07
etcd_server_has_leader 1`;
const healthy = '{"health":"true","reason":""}';
const exceeded = 'failed to save bootstrap data: etcdserver: mvcc: database space exceeded';

it.each<[string, string, string | undefined, number?]>([
  [healthy, '', undefined],
  ['{"health":"false","reason":"ALARM NOSPACE"}', '', 'full'],
  [
    'Error from server (ServiceUnavailable): the server is currently unable to handle the request',
    '',
    'full',
  ],
  ['', exceeded, 'full'],
  [healthy, exceeded, 'full'],
  [healthy, exceeded, undefined, 60_000_000],
  [healthy, 'panic: tocommit(1155) is out of range [lastIndex(1080)]', 'behind'],
])(
  'a member with the health %j, whose k3s has exited with %j, is %s',
  (health, logged, fault, quotaBytes = 30_000_000) => {
    const data = mkdtempSync(join(tmpdir(), 'data-'));
    onTestFinished(() => rmSync(data, { recursive: true }));
    mkdirSync(join(data, 'server/db/etcd/member/wal'), { recursive: true });
    writeFileSync(join(data, 'server/db/etcd/config'), `quota-backend-bytes: ${quotaBytes}\n`);
    const fact = etcdHealth(data);
    const answer = runIn(
      'dash',
      sh`curl() { case $* in */metrics) echo ${metrics} ;; *exclude=NOSPACE) echo ${healthy} ;; *) echo ${health} ;; esac; }
${fact.sh}`,
    );
    const stdout = `${answer.stdout}ActiveState=activating\nNRestarts=0\nStart=!${logged}\n`;
    expect(fact.parse({ ...answer, stdout })).toEqual({
      revision: 1262001,
      hasLeader: true,
      sizeBytes: 29753344,
      quotaBytes,
      fault,
    });
  },
);
