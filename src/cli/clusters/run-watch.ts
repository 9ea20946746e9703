import type { StampedEvent } from '../../engine/event.ts';
import { faultIn, type ShownFault } from '../../engine/event-error.ts';
import type { ClustersView } from '../../ui/clusters-view.ts';
import type { Renderer } from '../../ui/renderer.ts';

/** The codes of a run that ended early because it must wait, not because something is wrong. */
const waiting: ReadonlySet<string> = new Set(['OUTSIDE_WINDOW', 'PAUSED']);

/** Passes the events of the runs in one cluster on to the view of all, and notes how they end. */
export class RunWatch implements Renderer {
  /** The first error. */
  fault: ShownFault | undefined;
  /** In a plan: the window in which it could be carried out is closed. */
  held: ShownFault | undefined;
  hasChanged = false;
  /** The events of a plan, which are few, to be counted and shown. */
  readonly planned: StampedEvent[] = [];

  constructor(
    private readonly cluster: string,
    private readonly view: ClustersView,
    private readonly isPlan: boolean,
  ) {}

  /** Whether all that hinders the run is a closed maintenance window or a pause. */
  get isPostponed(): boolean {
    return this.fault !== undefined && waiting.has(this.fault.code);
  }

  handle(event: StampedEvent): void {
    if (this.isPlan) this.planned.push(event);
    const fault = faultIn(event);
    if (this.fault === undefined || (this.isPostponed && fault !== undefined))
      this.fault = fault ?? this.fault;
    if (event.kind === 'warning' && event.code === 'OUTSIDE_WINDOW') this.held = event;
    if (event.kind === 'run-finished' && event.status === 'changed') this.hasChanged = true;
    this.view.event(this.cluster, event);
  }

  async end(): Promise<void> {}
}
