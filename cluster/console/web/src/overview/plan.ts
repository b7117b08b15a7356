import { num } from '../lib/format';
import type { Plan_StepJson, Plan_VertexJson, PlanJson } from '../schema/node/v1/status_pb';

/** Returns the steps of a vertex, upstream first. */
export function stepsOf(plan: PlanJson | undefined, vertex: Plan_VertexJson | undefined): Plan_StepJson[] {
	return (vertex?.steps ?? []).flatMap((i) => plan?.steps?.[num(i)] ?? []);
}

/** Returns the vertex that has a step. */
export function vertexOf(plan: PlanJson | undefined, step: string | undefined): Plan_VertexJson | undefined {
	return plan?.vertices?.find((vertex) => stepsOf(plan, vertex).some(({ name }) => name === step));
}
