import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { sysctlPath } from '../../../src/ansible/facts/sysctl.ts';
import { raw } from '../../../src/core/shell.ts';
import { differingKernelParameters } from '../../../src/k3s/facts/kubelet-host.ts';
import { kubeletKernelParameters } from '../../../src/k3s/rules/kubelet-kernel.ts';
import { runIn, shells } from '../../ansible/steps/here.ts';

test.each(Object.keys(shells))(
  '%s finds a kernel parameter whose value only begins with the right one',
  (shell) => {
    const root = mkdtempSync(join(tmpdir(), 'fleet-sysctl-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const set = (name: string, value: string) => {
      mkdirSync(dirname(root + sysctlPath(name)), { recursive: true });
      writeFileSync(root + sysctlPath(name), `${value}\n`);
    };
    const script = raw(differingKernelParameters.sh.text.replaceAll('/proc/sys/', `${root}/proc/sys/`));
    const differing = () => differingKernelParameters.parse(runIn(shell, script));
    for (const { name, value } of kubeletKernelParameters) set(name, value);
    expect(differing()).toEqual([]);
    set('kernel.panic', '100');
    expect(differing()).toMatchObject([{ name: 'kernel.panic', current: '100', desired: '10' }]);
  },
);
