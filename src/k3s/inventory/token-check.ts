import { usageError } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { passwordOf } from '../rules/membership.ts';
import { tokenWeak } from './error-codes.ts';
import type { SharedFindings } from './shared-findings.ts';
import { settingOf } from './variables.ts';
import { sourcesOf, type WrittenNode } from './written-node.ts';

/** The length of the secret in a bootstrap token of Kubernetes. */
const minLength = 16;

/** Placeholders, among them those in the sample inventories of k3s-ansible and techno-tim. */
const placeholder = /(?:change|replace)[-_ ]?me|example|password|(?:my|your|super)[-_ ]?(?:secret|token)/i;

/** Warns once for a cluster. */
export function checkToken(nodes: readonly WrittenNode[], findings: SharedFindings): void {
  for (const node of nodes) {
    const { host } = node;
    const isInVariable = isWeak(ifReadable(() => settingOf(host, 'token'))?.reveal());
    if (!isInVariable && !isWeak(effectiveSetting('token', sourcesOf(node)))) continue;
    const where = isInVariable ? host.vars.where('token') : host.where;
    findings.report('warning', usageError({ ...tokenWeak({ minLength }), where }));
    return;
  }
}

function isWeak(token: string | undefined): boolean {
  if (!token) return false;
  const password = passwordOf(token);
  return password.length < minLength || placeholder.test(password) || /^(.{1,8})\1+$/.test(password);
}
