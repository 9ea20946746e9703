import type { Place } from '../../core/errors.ts';
import { truthOf } from '../../core/truth.ts';
import type { Entry } from '../../engine/play.ts';
import type { Context, Inherited } from './context.ts';
import { type RoleFiles, roleFilesIn } from './role-files.ts';
import { compileRole } from './roles.ts';

/** The arguments of `import_role` or `include_role`, with their templates rendered. */
export interface RoleOptions {
  readonly from: RoleFiles;
  readonly allowsDuplicates: boolean;
  /** Default: only an imported role is public. */
  readonly isPublic: boolean | undefined;
}

/** @param read renders a template; `undefined` stands for the default */
export function roleOptionsIn(
  args: Readonly<Record<string, unknown>>,
  read: (value: unknown) => unknown,
): RoleOptions {
  const flag = (value: unknown): boolean | undefined =>
    value === undefined ? undefined : truthOf(read(value));
  return {
    from: roleFilesIn(args, (value) => read(value) ?? 'main'),
    // As in Ansible, the role's `meta/main.yml` has no say here.
    allowsDuplicates: flag(args.allow_duplicates) ?? true,
    isPublic: flag(args.public),
  };
}

interface RoleTask extends RoleOptions {
  readonly name: string;
  readonly where: Place;
  readonly by: 'import' | 'include';
  readonly vars: Readonly<Record<string, unknown>>;
  /** Tells the items of a loop apart. */
  readonly item?: unknown;
}

/** Compiles the role of an `import_role` or `include_role`, and adds it and its handlers to the play. */
export function compileRoleTask(context: Context, task: RoleTask): readonly Entry[] {
  // As in Ansible, the parameters of the calling role override the variables that it passes.
  const inherited = withIncludeParams(context.inherited, context.role?.params ?? {});
  const role = compileRole({ ...context, inherited }, { ...task, params: {}, distinction: task.item });
  if (role === undefined) return [];
  const { name, dependencyNames, exported, handlers, entries } = role;
  const isPublic = task.isPublic ?? task.by === 'import';
  context.play.roles.push({ name, dependencyNames, exported: isPublic ? exported : undefined });
  if (isPublic) context.play.exported.push(exported);
  context.play.handlers.push(...handlers);
  return entries;
}

export function withIncludeParams(inherited: Inherited, more: Inherited['params']): Inherited {
  return {
    ...inherited,
    params: { ...inherited.params, ...more },
    includeParams: { ...inherited.includeParams, ...more },
  };
}
