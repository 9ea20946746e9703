import { statSync } from 'node:fs';
import { hostname, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { orElse } from '../../core/or-else.ts';
import type { Variables } from '../../engine/fleet.ts';
import type { ControlMachine } from '../jinja/control-machine.ts';
import { localTime } from '../jinja/date-time.ts';
import { TemplateError } from '../jinja/error.ts';
import type { TemplateFile } from '../jinja/template-file.ts';
import { placesOf, searchFolders } from './search-path.ts';

/** The path of `lookup('template', name)`. @throws TemplateError if there is none */
export function templatePath(
  name: string,
  folders: readonly string[],
  control: Pick<ControlMachine, 'stateOf' | 'environment'>,
): string {
  const path = placesOf(name, folders, control.environment).find(
    (place) => control.stateOf(place).kind === 'file',
  );
  if (path === undefined)
    throw new TemplateError('failed', `lookup('template') cannot find the file ${name}`);
  return path;
}

/** Resolves an `include` or `import` to the first existing file. As in Jinja, a name cannot escape the search path. */
export function includedPath(
  names: readonly string[],
  from: Pick<TemplateFile, 'searchPath'> & { readonly path?: string },
  control: Pick<ControlMachine, 'stateOf'>,
): string | undefined {
  const folders = [
    ...from.searchPath,
    ...(from.path === undefined ? [] : searchFolders([dirname(from.path)], 'templates')),
  ];
  return names
    .filter((name) => !name.split(/[/\\]/).includes('..'))
    .flatMap((name) => folders.map((folder) => join(folder, name)))
    .find((path) => control.stateOf(path).kind === 'file');
}

/**
 * The variables that Ansible gives to a template file.
 * @param name the file as the playbook names it
 */
export function templateVariables(
  name: string,
  path: string,
  destination: string | null,
  scope: Variables,
): Readonly<Record<string, unknown>> {
  const { mtime, uid } = statSync(path);
  return {
    ...(scope.has('ansible_managed') ? {} : { ansible_managed: 'Ansible managed' }),
    template_path: name,
    template_fullpath: path,
    template_destpath: destination,
    template_host: hostname(),
    template_uid: ownerName(uid),
    template_mtime: localTime(mtime),
    template_run_date: localTime(new Date()),
  };
}

/** Node can only resolve the current user's name. Ansible also falls back to the uid. */
function ownerName(uid: number): string | number {
  if (uid === 0) return 'root';
  return orElse(() => (uid === process.getuid?.() ? userInfo().username : uid), uid);
}
