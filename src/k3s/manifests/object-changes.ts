import { basename } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { contentOf } from '../../ansible/facts/file.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { ask } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { ShortDiff } from '../../engine/step.ts';
import { type ManifestObject, parseManifest } from './rules/manifest-objects.ts';

/**
 * Lists the objects that a manifest adds, changes and drops. Their fields are not shown, because any of them may be secret.
 * @param old the path of the manifest's earlier version on the server, if it has one
 */
export function objectChanges(
  { path, content }: { readonly path: string; readonly content: string | Secret },
  old: string | undefined,
): readonly ImpactCheck[] {
  // The names in an encrypted manifest are secret too.
  if (typeof content !== 'string') return [];
  const subject = basename(path);
  if (old === undefined) return [impactCheck({}, () => ({ shortDiff: compared(subject, '', content) }))];
  return [
    impactCheck({ file: ask(contentOf(old)) }, ({ file }) => ({
      shortDiff:
        file.text === undefined
          ? [{ subject, syntax: 'item', before: subject, after: `${subject} (too large to compare)` }]
          : compared(subject, file.text, content),
    })),
  ];
}

function compared(subject: string, before: string, after: string): readonly ShortDiff[] {
  const [old, desired] = [objectsByName(before), objectsByName(after)];
  return [...new Set([...desired.keys(), ...old.keys()])]
    .filter((name) => !isDeepStrictEqual(old.get(name)?.fields, desired.get(name)?.fields))
    .map((name) => ({
      subject,
      syntax: 'item',
      before: old.has(name) ? name : undefined,
      after: desired.has(name) ? name : undefined,
    }));
}

function objectsByName(manifest: string): ReadonlyMap<string, ManifestObject> {
  return new Map(
    parseManifest(manifest).objects.map((object) => {
      const { kind, namespace, name } = object;
      return [`${kind} ${namespace === '' ? '' : `${namespace}/`}${name}`, object];
    }),
  );
}
