import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { annotation, identity, jsonAt, kubectlGet, ObjectTable } from '../../facts/kubectl-get.ts';

/** The add-ons in the API, and those of their objects that users often edit. */
export interface AddonObjects {
  /** The names of the Addons that k3s has applied. */
  readonly addons: readonly string[];
  readonly storageClasses: readonly { readonly name: string; readonly isDefault: boolean }[];
  /** For each ConfigMap in kube-system, the keys that were last written by another client than k3s. */
  readonly editedKeys: ReadonlyMap<string, readonly string[]>;
}

/** @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management */
interface ManagedFields {
  readonly manager?: string;
  readonly fieldsV1?: { readonly 'f:data'?: object };
}

const objects = new ObjectTable({
  kind: identity.kind,
  name: identity.name,
  isDefault: annotation('storageclass.kubernetes.io/is-default-class'),
  managedFields: jsonAt<readonly ManagedFields[]>('.metadata.managedFields', []),
});

/** `undefined` if the API does not answer. */
export const addonObjects: Fact<AddonObjects | undefined> = {
  key: 'k3s:addon-objects',
  sh: sh`${kubectlGet('addons.k3s.cattle.io,storageclasses,configmaps')} -n kube-system ${objects.output}`,
  parse: ({ stdout, code }) => {
    if (code !== 0) return undefined;
    const rows = objects.rows(stdout);
    const ofKind = (kind: string): typeof rows => rows.filter((row) => row.kind === kind);
    return {
      addons: ofKind('Addon').map(({ name }) => name),
      storageClasses: ofKind('StorageClass').map(({ name, isDefault }) => ({
        name,
        isDefault: isDefault === 'true',
      })),
      editedKeys: new Map(
        ofKind('ConfigMap').map(({ name, managedFields }) => [name, managedFields.flatMap(editedKeys)]),
      ),
    };
  },
  volatile: true,
};

/** The deploy controller of k3s calls itself `deploy@NODE`, and in old versions `k3s`. */
function editedKeys({ manager = '', fieldsV1 }: ManagedFields): readonly string[] {
  if (/^(?:deploy@|k3s)/.test(manager)) return [];
  return Object.keys(fieldsV1?.['f:data'] ?? {}).map((field) => field.replace(/^f:/, ''));
}

const daemonSets = new ObjectTable({ name: identity.name });

/** Whether ServiceLB serves a Service; `undefined` if the API does not answer. */
export const isServiceLbUsed: Fact<boolean | undefined> = {
  key: 'k3s:servicelb-used',
  sh: sh`${kubectlGet('daemonsets')} -A -l svccontroller.k3s.cattle.io/svcname ${daemonSets.output}`,
  parse: ({ stdout, code }) => (code === 0 ? daemonSets.rows(stdout).length > 0 : undefined),
  volatile: true,
};
