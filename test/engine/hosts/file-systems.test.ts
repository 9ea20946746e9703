import { describe, expect, it } from 'vitest';
import { fileSystems } from '../../../src/engine/hosts/file-systems.ts';
import { availableShells, runIn } from '../../ansible/steps/here.ts';
import { applied, here, isIsolated, onHost, play } from '../run-here.ts';

it.each([
  [
    'ext4 that only root can fill',
    'ef53 4096 1000000 5096 0 64 9 8:1 / rw,rw',
    { freeBytes: 4_096_000, availableBytes: 0 },
  ],
  ['ext4 that root has filled', 'ef53 4096 1000000 4096 0 64 9 8:1 / rw,rw', { freeBytes: 0, freeInodes: 9 }],
  [
    'btrfs',
    '9123683e 4096 1000 500 1 0 0 0:31 /a\\040b rw,rw',
    { freeBytes: 4096, freeInodes: Infinity, mountPoint: '/a b' },
  ],
  ['ramfs', '858458f6 4096 0 0 0 0 0 0:31 /run rw,rw', { freeBytes: Infinity }],
  ['a healthy ext4', 'ef53 4096 9 9 9 9 9 8:1 / rw,rw,errors=remount-ro', { isReadOnly: false }],
  ['ext4 after an error', 'ef53 4096 9 9 9 9 9 8:1 / rw,rw,emergency_ro', { isReadOnly: true }],
])('%s', (_, line, expected) => {
  expect(fileSystems(['/']).parse({ stdout: `file-system ${line}\n`, stderr: '', code: 0 })).toMatchObject([
    expected,
  ]);
});

describe.runIf(isIsolated)('on this kernel', () => {
  it('a missing path has the file system of its nearest directory, in every shell', () => {
    const fact = fileSystems(['/proc/no/such file', 'no/where']);
    for (const shell of availableShells())
      expect(fact.parse(runIn(shell, fact.sh))).toMatchObject([{ mountPoint: '/proc' }, { mountPoint: '/' }]);
  });

  const fill = (point: string) => `mount -o remount,size=1m ${point}; cat /dev/zero > ${point}/filler`;
  it.each([
    ['LOCK_FAILED', '/run is full', fill('/run')],
    ['LOCK_FAILED', '/run is full', `${fill('/run')}; truncate -s -4096 /run/filler`],
    [
      'LOCK_FAILED',
      '/run has no free inodes',
      'mkdir /run/fleet; mount -o remount,nr_inodes=20 /run; cd /run && touch $(seq 20)',
    ],
    ['LOCK_FAILED', '/run is read-only', 'mkdir /run/fleet; mount -o remount,ro /run'],
    ['COMMAND_FAILED', '/run/disk is full', fill('/run/disk')],
    ['COMMAND_FAILED', '/run/disk has no free inodes', 'mount -o remount,nr_inodes=1 /run/disk'],
    ['COMMAND_FAILED', '/run/disk is read-only', 'mount -o remount,ro /run/disk'],
  ])('%s says that %s, and leaves no lock', async (code, cause, fault) => {
    const where = await here();
    onHost(where, `mkdir /run/disk; mount -t tmpfs none /run/disk; ${fault}`);
    const error = await applied(where, play('- copy: {content: text, dest: /run/disk/file}')).then(
      ({ result }) => result.failed.get('a'),
      (thrown) => thrown,
    );
    expect(error).toMatchObject({ code, message: expect.stringContaining(`the file system ${cause}`) });
    expect(error.fix).toContain('/run');
    expect(onHost(where, 'ls /run/fleet')).not.toContain('lock');
  });
});
