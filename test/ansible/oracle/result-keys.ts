/** The only exceptions from comparing registered results key by key. */

type Result = Readonly<Record<string, unknown>>;

/** Not compared: these describe how Ansible runs its Python modules and displays them, not the host. */
const ignoredKeys: readonly string[] = [
  'invocation',
  'exception',
  'warnings',
  'deprecations',
  'diff',
  'extract_results',
  // The constant NOT_LOGGING_PASSWORD. In fleet a key with this name would hide the result as a secret.
  'password',
];

/** Only the type is compared: these differ between two runs of Ansible too. */
const variableKeys: readonly string[] = [
  ...['start', 'end', 'delta', 'elapsed', 'cache_update_time', 'cache_updated'],
  ...['atime', 'mtime', 'ctime', 'dev', 'inode', 'version'],
];

/** Of a step that fails, except a command, only these are compared, and the type of `msg`: fleet words its own errors. */
const keysOfFailures: readonly string[] = ['failed', 'changed', 'msg', 'item', 'failed_when_result'];

/** Of the hundreds of properties in the `status` of a unit, these are compared. Ansible's UnitFileState can be outdated: systemd caches it. */
const unitProperties: readonly string[] = ['ActiveState', 'SubState', 'LoadState', 'FragmentPath'];

/** fleet's results keep the keys of its earlier versions. It may not add those whose mere presence playbooks test. */
export function mayBeAdded(key: string): boolean {
  return !['changed', 'failed', 'skipped', 'results', 'backup_file', 'rc'].includes(key);
}

/** A registered result, or any value that contains some, without what may differ. */
export function comparableResult(value: unknown): unknown {
  if (typeof value === 'string') return withoutBackupSuffix(value);
  if (Array.isArray(value)) return value.map(comparableResult);
  if (typeof value !== 'object' || value === null) return value;
  const result = value as Result;
  const hasRun = typeof result.rc === 'number' && result.changed === true;
  // failed_when hides whether the step itself failed.
  const isError =
    (result.failed === true || 'failed_when_result' in result) && !hasRun && !('results' in result);
  return Object.fromEntries(
    Object.keys(result)
      .filter((key) =>
        isError
          ? keysOfFailures.includes(key) || (key === 'rc' && 'cmd' in result)
          : !ignoredKeys.includes(key),
      )
      // The path of Ansible's temporary copy of a file.
      .filter((key) => key !== 'src' || !String(result.src).startsWith('/var/tmp/'))
      .map((key) => [key, isError && key === 'msg' ? typeof result.msg : comparableValue(key, result)]),
  );
}

function comparableValue(key: string, result: Result): unknown {
  const value = result[key];
  if (variableKeys.includes(key)) return value === null ? null : typeof value;
  // What apt-get prints depends on its options and on the time.
  if (/^(?:std|msg)/.test(key) && /newly installed|Reading database/.test(String(result.stdout)))
    return typeof value;
  if (key === 'status' && typeof value === 'object')
    return Object.fromEntries(unitProperties.map((name) => [name, (value as Result)[name]]));
  // `find` lists files in the order of the directory.
  if (key === 'files' && Array.isArray(value))
    return comparableResult(
      value.toSorted((a: Result, b: Result) => String(a.path).localeCompare(String(b.path))),
    );
  return comparableResult(value);
}

/** The name of a backup has the time in it. */
export function withoutBackupSuffix(text: string): string {
  return text.replace(/\.\d+[-\d.@:]+~/g, '.BACKUP');
}
