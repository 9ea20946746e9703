import { listed } from '../../core/words.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import type { CheckedHost } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { missingPrograms } from './facts/missing-programs.ts';
import { error, type Problem, warning } from './finding.ts';
import { nodePrograms, relayPrograms } from './rules/node-programs.ts';

/** Missing programs are errors on running nodes too: fleet would take the silence of its queries for an answer. */
export const basicProgramsCheck = defineCheck({
  name: 'basic-programs',
  seen: 'The host lacks a program that fleet runs on nodes. An error also on a running node; a warning for `ip`.',
  why: 'fleet works with shell scripts. Without one of their programs, a query would miss a change, or a run would stop halfway.',
  fix: 'Install the package that the finding names. docs/machines.md lists the programs.',
  onRunningNode: 'error',
  queries: { missingPrograms },
  judge(observed) {
    const { host, missingPrograms: missing = [] } = observed;
    const found: Problem[] = [];
    const add = (report: typeof error, lacks: string, consequence: string, packages: string): void => {
      found.push(report(host, `it has no ${lacks}, ${consequence}`, `Install ${packages}.`));
    };
    for (const [name, programs] of Object.entries(nodePrograms)) {
      const lacking = programs.filter((program) => missing.includes(program));
      if (lacking.length > 0) add(error, listed(lacking, 'or'), 'which fleet needs', `the package ${name}`);
    }
    if (relayPrograms.every((program) => missing.includes(program)))
      add(
        error,
        listed(relayPrograms, 'or'),
        "which fleet needs to reach Kubernetes' API",
        'the package bash',
      );
    const use = gzipUse(observed);
    if (missing.includes('gzip') && use !== undefined)
      add(error, 'gzip', `which fleet needs ${use}`, 'the package gzip');
    if (downloadsBinary(observed) && missing.includes('curl') && missing.includes('wget'))
      add(error, 'curl or wget', 'which binary_source: node needs', 'curl, or set binary_source: control');
    if (missing.includes('ip'))
      add(
        warning,
        'ip',
        'so fleet cannot read its addresses and routes',
        'the package iproute2 (RHEL: iproute)',
      );
    return found;
  },
});

/** Whether the node itself must download k3s. */
function downloadsBinary({ node: { settings }, release, installed }: CheckedHost): boolean {
  const isInstalled = release !== undefined && installed?.text === release.text;
  return settings.binarySource === 'node' && settings.airgapDir === undefined && !isInstalled;
}

function gzipUse({ role, setup }: CheckedHost): string | undefined {
  if (role !== 'server') return undefined;
  const compresses = !setup.hasEtcd && effectiveSetting('etcd-snapshot-compress', setup.desired) === 'true';
  return compresses ? 'to compress snapshots of SQLite (etcd-snapshot-compress)' : undefined;
}
