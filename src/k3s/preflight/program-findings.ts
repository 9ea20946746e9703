import { listed } from '../../core/words.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { error, type Found, type PreflightHost, warning } from './finding.ts';
import { nodePrograms } from './rules/node-programs.ts';

/** Missing programs are errors on running nodes too: fleet would take the silence of its queries for an answer. */
export function programFindings(observed: PreflightHost): readonly Found[] {
  const { host, missingPrograms: missing = [] } = observed;
  const found: Found[] = [];
  const add = (report: typeof error, lacks: string, consequence: string, packages: string): void => {
    found.push(report('basic-programs', host, `it has no ${lacks}, ${consequence}`, `Install ${packages}.`));
  };
  for (const [name, programs] of Object.entries(nodePrograms)) {
    const lacking = programs.filter((program) => missing.includes(program));
    if (lacking.length > 0) add(error, listed(lacking, 'or'), 'which fleet needs', `the package ${name}`);
  }
  const use = gzipUse(observed);
  if (missing.includes('gzip') && use !== undefined)
    add(error, 'gzip', `which fleet needs ${use}`, 'the package gzip');
  if (observed.downloadsBinary === true && missing.includes('curl') && missing.includes('wget'))
    add(error, 'curl or wget', 'which binary_source: node needs', 'curl, or set binary_source: control');
  if (missing.includes('ip'))
    add(
      warning,
      'ip',
      'so fleet cannot read its addresses and routes',
      'the package iproute2 (RHEL: iproute)',
    );
  return found;
}

function gzipUse({ role, charts = [], setup }: PreflightHost): string | undefined {
  if (role !== 'server') return undefined;
  if (charts.length > 0) return 'to read the releases of charts';
  const compresses =
    setup?.hasEtcd === false && effectiveSetting('etcd-snapshot-compress', setup.desired) === 'true';
  return compresses ? 'to compress snapshots of SQLite (etcd-snapshot-compress)' : undefined;
}
