import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { release, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { rebootReasons } from '../../../src/ansible/facts/reboot-needed.ts';

/** Asks the fact on a machine that has only these files, all of them made just now and so after the last boot. */
function reasonsWith(files: readonly string[], links: readonly string[] = []): readonly string[] {
  const root = mkdtempSync(join(tmpdir(), 'fleet-reboot-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const file of [...files, ...links]) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    if (links.includes(file)) symlinkSync('/nowhere', join(root, file));
    else writeFileSync(join(root, file), '');
  }
  const script = rebootReasons.sh.text.replace(
    /(?<=^|[\s"'])\/(?=run\/|boot\/|lib\/|usr\/lib\/|\.dockerenv)/gm,
    `${root}/`,
  );
  const { stdout, stderr, status } = spawnSync('sh', ['-c', script], {
    encoding: 'utf8',
    env: { PATH: '/usr/bin:/bin' },
  });
  expect({ stderr, status }).toEqual({ stderr: '', status: 0 });
  return rebootReasons.parse({ stdout, stderr, code: 0 });
}

const running = `lib/modules/${release()}/kernel/x.ko`;

test.each<[string, readonly string[], readonly string[]]>([
  ['nothing to wait for', [running], []],
  ['Debian with update-notifier', [running, 'run/reboot-required'], ['asked']],
  ['a new kernel beside the running one', [running, 'boot/vmlinuz-6.1.0-99-amd64'], ['kernel']],
  ['a new kernel on a Raspberry Pi', [running, 'boot/firmware/kernel8.img'], ['kernel']],
  [
    'Arch, where the modules of the running kernel are gone',
    ['lib/modules/9.9.9-arch1/kernel/x.ko'],
    ['kernel'],
  ],
  ['a container', ['run/systemd/container', 'boot/vmlinuz-9'], []],
  ['an upgrade by fleet', ['run/fleet/packages-upgraded'], ['upgraded']],
])('%s', (_name, files, reasons) => {
  expect(reasonsWith(files)).toEqual(reasons);
});

test('the link to the default kernel is ignored', () => {
  expect(reasonsWith([running], ['boot/vmlinuz-default'])).toEqual([]);
});
