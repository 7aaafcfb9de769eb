mod confirmation;
mod health_checks;
mod shared_results;
mod slow_stage;
mod stage_checks;
mod tables;
mod versions;
