import { parse } from 'yaml';
import { type Contexts, holds } from './expressions.ts';
import { workflowParser } from './workflow-parser.ts';

export interface Step {
  readonly id: string;
  readonly name: string;
  readonly if: string;
  readonly uses?: string;
  readonly run?: string;
  readonly with: Readonly<Record<string, unknown>>;
  readonly env: Readonly<Record<string, unknown>>;
}

export interface Job {
  readonly id: string;
  readonly if: string;
  readonly env: Readonly<Record<string, unknown>>;
  readonly steps: readonly Step[];
  /** The environment whose secrets it gets. */
  readonly environment: string | undefined;
}

export interface Workflow {
  readonly events: readonly string[];
  readonly env: Readonly<Record<string, unknown>>;
  readonly jobs: readonly Job[];
}

interface Written {
  on: Record<string, unknown>;
  env?: Record<string, unknown>;
  jobs: Record<string, { env?: Record<string, unknown>; environment?: string; steps: Partial<Step>[] }>;
}

/** Reads a workflow with GitHub's own parser. @throws with its errors */
export async function readWorkflow(content: string): Promise<Workflow> {
  const { convertWorkflowTemplate, NoOperationTraceWriter, parseWorkflow } = await workflowParser;
  const { context, value } = parseWorkflow({ name: 'fleet.yml', content }, new NoOperationTraceWriter());
  const problems = context.errors.getErrors().map(({ message }) => message);
  if (value === undefined || problems.length > 0) throw new Error(problems.join('\n'));
  const template = await convertWorkflowTemplate(context, value);
  if (template.errors !== undefined) throw new Error(JSON.stringify(template.errors));
  const written = parse(content) as Written;
  return {
    events: Object.keys(written.on),
    env: written.env ?? {},
    jobs: template.jobs.map((job) => {
      const id = job.id.value;
      const { env = {}, environment, steps } = written.jobs[id] ?? { steps: [] };
      const conditions = job.type === 'job' ? job.steps : [];
      return {
        id,
        if: job.if.expression,
        env,
        environment,
        steps: steps.map((step, index) => ({
          id: step.id ?? `step-${index}`,
          name: step.name ?? step.uses ?? step.run ?? '',
          // Completed by the parser: a condition without a function such as always() also asks for success().
          if: (conditions[index] as { if: { expression: string } }).if.expression,
          ...(step.uses === undefined ? {} : { uses: step.uses }),
          ...(step.run === undefined ? {} : { run: step.run }),
          with: step.with ?? {},
          env: step.env ?? {},
        })),
      };
    }),
  };
}

/** The jobs that an event starts. */
export function jobsFor(
  workflow: Workflow,
  github: Contexts & { readonly event_name: string },
): readonly Job[] {
  return workflow.events.includes(github.event_name)
    ? workflow.jobs.filter((job) => holds(job.if, { github }))
    : [];
}
