export interface PathState {
  readonly kind: 'file' | 'folder' | 'other' | 'missing';
  readonly isLink: boolean;
  readonly isMount: boolean;
  /** Equal for all paths of one file. */
  readonly identity: string | undefined;
}

/**
 * The files on the control node that templates may check, without their content. As in Ansible, relative paths start at the
 * working directory.
 */
export interface ControlMachine {
  readonly home: string;
  readonly cwd: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  stateOf(path: string): PathState;
  /** Resolves symlinks. */
  realPath(path: string): string;
  /** Sorted paths that match a shell pattern. */
  matching(pattern: string): readonly string[];
}
